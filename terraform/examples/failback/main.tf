# Two hawser clusters with a link in both directions. phase says where the topic is written:
#   east      the normal state. West has the mirror topic
#   failover  east is lost. Run: terraform apply -var phase=failover -target=hawser_mirror_topic.west
#   restore   east is back. It becomes the mirror topic of west. Records that only east has move to a quarantine topic
#   failback  the roles are swapped again, without a lost record. Then the state is the normal one
terraform {
  required_providers {
    hawser = { source = "hawserio/hawser" }
  }
}

variable "phase" { default = "east" }
variable "topic" { default = "orders" }
variable "east" {
  type    = object({ url = string, bootstrap = string })
  default = { url = "http://127.0.0.1:8090", bootstrap = "127.0.0.1:9092" }
}
variable "west" {
  type    = object({ url = string, bootstrap = string })
  default = { url = "http://127.0.0.1:8190", bootstrap = "127.0.0.1:9192" }
}

provider "hawser" {
  alias = "east"
  url   = var.east.url
}

provider "hawser" {
  alias = "west"
  url   = var.west.url
}

locals {
  link = {
    "link.mode"                     = "BIDIRECTIONAL"
    "consumer.offset.sync.enable"   = "true"
    "consumer.offset.group.filters" = jsonencode({ groupFilters = [{ name = "*", patternType = "LITERAL", filterType = "INCLUDE" }] })
  }
}

resource "hawser_link" "east" {
  provider = hawser.east
  name     = "both"
  configs  = merge(local.link, { "bootstrap.servers" = var.west.bootstrap })
}

resource "hawser_link" "west" {
  provider = hawser.west
  name     = "both"
  configs  = merge(local.link, { "bootstrap.servers" = var.east.bootstrap })
}

resource "hawser_mirror_topic" "east" {
  count      = contains(["restore", "failback"], var.phase) ? 1 : 0
  provider   = hawser.east
  topic      = var.topic
  link       = hawser_link.east.name
  start_with = "restore"
  status     = var.phase == "restore" ? "active" : "stopped"
  stop_with  = "reverse"
}

resource "hawser_mirror_topic" "west" {
  provider   = hawser.west
  topic      = var.topic
  link       = hawser_link.west.name
  status     = contains(["failover", "restore"], var.phase) ? "stopped" : "active"
  stop_with  = "failover"
  start_with = var.phase == "failback" ? "reverse" : "create"
}
