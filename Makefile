# hawser: `make demo`, `make test` and `make test-long` need only Go. The other targets install what they need.
SHELL := /bin/bash
GO ?= go
VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
LDFLAGS := -s -w -X main.version=$(VERSION)

.PHONY: build demo check test test-long lint e2e nightly release-check bench coverage dist man pictures fmt clean tools

# The linker drops the information for debuggers, so the compiler need not write it.
build: ## bin/hawser
	CGO_ENABLED=0 $(GO) build -trimpath -gcflags=all=-dwarf=false -ldflags '$(LDFLAGS)' -o bin/hawser ./cmd/hawser

demo: build ## two clusters, a link, live traffic; Ctrl-C ends it
	./bin/hawser demo

check: ## format, lint of what has changed, tree tests, short unit tests
	./scripts/check

test: ## a first test: the log, the protocol, the manual, the main scenarios, and a round trip
	./scripts/test

test-long: ## all unit tests and scenarios, and the searches of the simulators
	./scripts/test-long

lint: ## format, linters, and the types of the console
	./scripts/lint

e2e: ## Apache Kafka, its clients, browser, operator, Terraform, race detector. Installs about 2 GB
	./scripts/e2e

nightly: ## the long runs
	./scripts/nightly

release-check: ## samples of the long runs for one commit, in at most two hours
	./scripts/release-check

bench: build ## beside Apache Kafka, MirrorMaker 2, a plain consumer and the disk
	./scripts/bench

coverage: ## the share of each package that the unit tests run
	./scripts/coverage

dist: ## a release, in dist/: archives, packages, images, chart, provider, SBOMs, checksums
	./scripts/dist

man: ## the manual pages, in dist/man
	$(GO) run ./scripts/man dist/man $(VERSION)

pictures: build ## docs/img again: three brokers, traffic, and Debian's Chromium
	$(GO) run ./scripts/pictures

fmt:
	gofmt -w $$(git ls-files '*.go')

clean:
	rm -rf bin dist
