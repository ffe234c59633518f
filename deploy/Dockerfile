# docker build -f deploy/Dockerfile --build-arg VERSION=$(git describe --tags --always) -t hawser .
FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION=unknown
RUN CGO_ENABLED=0 go build -trimpath -ldflags "-s -w -X main.version=$VERSION" -o /hawser ./cmd/hawser \
 && mkdir -p /empty/var/lib/hawser /empty/etc /empty/tmp \
 && echo 'hawser:x:65532:65532:hawser:/var/lib/hawser:/nonexistent' >/empty/etc/passwd

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build --chown=65532:65532 /empty/ /
COPY --from=build /hawser /usr/bin/hawser
USER 65532:65532
VOLUME /var/lib/hawser
EXPOSE 9092 8090
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/hawser"]
CMD ["serve", "--data", "/var/lib/hawser", "--kafka", "0.0.0.0:9092", "--http", "0.0.0.0:8090"]
