# From the top of the repository: docker build -f operator/Dockerfile -t hawser-operator .
FROM golang:1.27 AS build
WORKDIR /src
COPY . .
RUN cd operator && CGO_ENABLED=0 go build -trimpath -ldflags "-s -w" -o /hawser-operator ./cmd/hawser-operator

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /hawser-operator /usr/bin/hawser-operator
USER 65532:65532
ENTRYPOINT ["/usr/bin/hawser-operator"]
