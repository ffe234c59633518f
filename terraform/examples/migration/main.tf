# Move the topics of a Kafka cluster to hawser.
# 1. Apply. The mirror topics copy all records and consumer offsets.
# 2. Stop the producers, then set moved = true and apply again. Each topic is promoted as soon as everything is copied.
# 3. Start the producers and consumers at the new cluster.
terraform {
  required_providers {
    hawser = { source = "hawserio/hawser" }
  }
}

variable "url" { default = "http://127.0.0.1:8090" }
variable "source_bootstrap" { default = "127.0.0.1:9092" }
variable "topics" { default = ["orders", "payments"] }
variable "moved" { default = false }

provider "hawser" {
  url = var.url
}

resource "hawser_link" "old" {
  name    = "from-old"
  purpose = "migration"
  configs = { "bootstrap.servers" = var.source_bootstrap }
  # With a login:
  # secrets = { "sasl.jaas.config" = var.jaas }
}

resource "hawser_mirror_topic" "moving" {
  for_each  = toset(var.topics)
  topic     = each.key
  link      = hawser_link.old.name
  status    = var.moved ? "stopped" : "active"
  stop_with = "promote"
}
