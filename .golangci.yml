version: "2"
run:
  timeout: 5m
linters:
  default: none
  enable:
    - asasalint
    - bidichk
    - bodyclose
    - copyloopvar
    - errcheck
    - errchkjson
    - errorlint
    - fatcontext
    - forbidigo
    - gocheckcompilerdirectives
    - gochecknoinits
    - govet
    - ineffassign
    - intrange
    - loggercheck
    - misspell
    - nakedret
    - nilerr
    - nilnesserr
    - nolintlint
    - nosprintfhostport
    - reassign
    - sloglint
    - staticcheck
    - unconvert
    - unused
    - wastedassign
  settings:
    nolintlint:
      require-explanation: true
      require-specific: true
    errcheck:
      exclude-functions:
        - (io.Closer).Close
        - (net.Conn).Close
        - (*os.File).Close
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    staticcheck:
      checks: ["all", "-ST1000", "-ST1003", "-ST1016", "-ST1020", "-ST1021", "-ST1022", "-QF1001", "-QF1008", "-ST1005"]
    forbidigo:
      forbid:
        - pattern: ^log\.(Print|Fatal|Panic).*$
          msg: log through package event or the slog.Logger that was handed in
        - pattern: ^fmt\.Print.*$
          msg: write to the writer that the caller passed
  exclusions:
    rules:
      - path: _test\.go
        linters: [bodyclose, errcheck, errchkjson, errorlint, forbidigo, nilerr]
      - path: ^scripts/
        linters: [forbidigo]
formatters:
  enable: [gofmt]
