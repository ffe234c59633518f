# Keep a copy of a Kafka cluster, and take over when it is lost.
# 1. Apply. The mirror topics are read-only.
# 2. When the source cluster is lost, set failed_over = true and apply. The topics accept writes at once.
terraform {
  required_providers {
    hawser = { source = "hawserio/hawser" }
  }
}

variable "url" { default = "http://127.0.0.1:8090" }
variable "source_bootstrap" { default = "127.0.0.1:9092" }
variable "topics" { default = ["orders", "payments"] }
variable "failed_over" { default = false }

provider "hawser" {
  url = var.url
}

resource "hawser_link" "prod" {
  name = "prod"
  configs = {
    "bootstrap.servers"             = var.source_bootstrap
    "consumer.offset.sync.enable"   = "true"
    "consumer.offset.group.filters" = jsonencode({ groupFilters = [{ name = "*", patternType = "LITERAL", filterType = "INCLUDE" }] })
  }
}

resource "hawser_mirror_topic" "copy" {
  for_each  = toset(var.topics)
  topic     = each.key
  link      = hawser_link.prod.name
  status    = var.failed_over ? "stopped" : "active"
  stop_with = "failover"
}
