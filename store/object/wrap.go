package object

import (
	"bytes"
	"fmt"
	"hash/crc32"
)

// wrapHead is the first line of a small object that is read whole: the version, and the CRC-32C of the rest.
const wrapHead = "hawser 1 %08x\n"

// Wrap returns an object that has content and its checksum.
func Wrap(content []byte) []byte {
	return append(fmt.Appendf(nil, wrapHead, crc32.Checksum(content, castagnoli)), content...)
}

// Unwrap returns the content of such an object, and whether it is as it was written.
func Unwrap(body []byte) (content []byte, whole bool) {
	head, content, _ := bytes.Cut(body, []byte("\n"))
	return content, string(head)+"\n" == fmt.Sprintf(wrapHead, crc32.Checksum(content, castagnoli))
}
