# SPDX-License-Identifier: Apache-2.0
terraform {
  required_providers {
    vault = { source = "hashicorp/vault" }
  }
}

variable "sha256" {}
variable "release" {}
variable "pins" { type = number }

resource "vault_plugin" "probe" {
  type    = "secret"
  name    = "probe"
  command = "probe"
  sha256  = var.sha256
  version = var.release
  args    = [var.release]
}

resource "vault_mount" "probe" {
  path = "probe"
  type = vault_plugin.probe.name
}

resource "vault_plugin_pinned_version" "probe" {
  count   = var.pins
  type    = vault_plugin.probe.type
  name    = vault_plugin.probe.name
  version = vault_plugin.probe.version
}
