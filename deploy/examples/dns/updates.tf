# SPDX-License-Identifier: Apache-2.0
#
# Records in a zone of gtm from Terraform or OpenTofu, with the key of updates.yaml:
#   TF_VAR_secret=$(cat terraform.key) terraform apply -var server=10.0.0.53
terraform {
  required_providers {
    dns = { source = "registry.terraform.io/hashicorp/dns" }
  }
}

variable "server" {
  description = "The address of one node, not one that several share: it is read right after it is written to."
}
variable "port" { default = 53 }
variable "secret" { sensitive = true }

provider "dns" {
  update {
    server        = var.server
    port          = var.port
    transport     = "tcp"
    timeout       = "30s"
    key_name      = "terraform."
    key_algorithm = "hmac-sha256"
    key_secret    = var.secret
  }
}

resource "dns_a_record_set" "app" {
  zone      = "example.com."
  name      = "app"
  addresses = ["192.0.2.10", "192.0.2.11"]
  ttl       = 300
}

resource "dns_mx_record_set" "app" {
  zone = "example.com."
  name = "app"
  ttl  = 300
  mx {
    preference = 10
    exchange   = "mail.example.net."
  }
}

resource "dns_txt_record_set" "app" {
  zone = "example.com."
  name = "app"
  txt  = ["v=spf1 mx -all"]
  ttl  = 300
}

# To a name that a policy answers.
resource "dns_cname_record" "shop" {
  zone  = "example.com."
  name  = "shop.app"
  cname = "www.example.com."
  ttl   = 300
}
