# SPDX-License-Identifier: Apache-2.0

output "address" {
  description = "For VAULT_ADDR."
  value       = "https://${local.host}"
}

output "setup_arguments" {
  description = "For \"coffer operator setup\"."
  value = join(" ", concat([
    "-aws-bucket=${aws_s3_bucket.this.bucket}",
    "-balancer=${local.host}",
    "-balancer-type=nlb",
    "-balancer-ip=${join(",", data.aws_subnet.this[*].cidr_block)}",
    "-seal=${aws_kms_key.this.arn}",
  ], aws_network_interface.node[*].private_ip))
}

output "cluster" {
  description = "For the scripts \"publish\", \"roll\" and \"download\". A module that calls this one must pass it on under the same name."
  value = {
    address        = "https://${local.host}"
    architecture   = local.architecture
    bucket         = aws_s3_bucket.this.bucket
    debian_release = data.aws_ami.this.owner_id == local.debian && startswith(data.aws_ami.this.name, "debian-13-") ? "trixie" : null
    groups         = zipmap(aws_network_interface.node[*].private_ip, aws_autoscaling_group.node[*].name)
    key            = aws_kms_key.this.arn
    region         = local.region
    target_group   = aws_lb_target_group.this.arn
  }
}

output "username_template" {
  description = "For aws/config/root: the nodes may manage only IAM users with such names."
  value = join("", [
    "{{ if (eq .Type \"STS\") }}coffer-{{ unix_time }}-{{ random 14 }}",
    "{{ else }}${local.user_prefix}",
    "{{ printf \"%s-%s\" .DisplayName .PolicyName | truncate ${40 - length(local.user_prefix)} }}-{{ unix_time }}-{{ random 12 }}{{ end }}",
  ])
}

output "boundary_arn" {
  description = "For the permissions_boundary_arn of the aws engine's roles."
  value       = one(aws_iam_policy.boundary[*].arn)
}

output "bucket" {
  description = "It has the snapshots and the audit log."
  value       = aws_s3_bucket.this.bucket
}

output "alarm_topic_arn" {
  description = "Subscribe to it to get the alarms."
  value       = aws_sns_topic.alarms.arn
}

output "balancer_dns_name" {
  description = "The target of your record for dns_name."
  value       = aws_lb.this.dns_name
}

output "node_role_arn" {
  description = "For the trust policies of roles that Coffer assumes."
  value       = aws_iam_role.node.arn
}

output "node_security_group_id" {
  description = "For rules that admit the nodes to a database."
  value       = aws_security_group.node.id
}
