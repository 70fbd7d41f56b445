# SPDX-License-Identifier: Apache-2.0
# Each node has a permanent address and two permanent volumes. An Auto Scaling group of size one supplies its machine.

data "aws_ec2_instance_type" "this" {
  instance_type = var.instance_type

  lifecycle {
    postcondition {
      condition     = self.hypervisor == "nitro"
      error_message = "Choose a Nitro instance type: machines find their volumes by NVMe name."
    }
  }
}

data "aws_ec2_instance_type_offerings" "this" {
  location_type = "availability-zone"

  filter {
    name   = "instance-type"
    values = [var.instance_type]
  }

  lifecycle {
    postcondition {
      condition     = length(setsubtract(local.nodes[*].zone, self.locations)) == 0
      error_message = "${var.instance_type} is not offered in ${join(", ", setsubtract(local.nodes[*].zone, self.locations))}."
    }
  }
}

# With an unknown key pair, every launch would fail.
data "aws_key_pair" "this" {
  count    = var.key_name == null ? 0 : 1
  key_name = var.key_name
}

locals {
  debian       = "136693071363"
  architecture = contains(data.aws_ec2_instance_type.this.supported_architectures, "arm64") ? "arm64" : "amd64"
}

data "aws_ami" "this" {
  owners             = var.ami_id == null ? [local.debian] : null
  most_recent        = var.ami_id == null
  include_deprecated = var.ami_id != null

  filter {
    name   = var.ami_id == null ? "name" : "image-id"
    values = [coalesce(var.ami_id, "debian-13-${local.architecture}-2*")]
  }

  lifecycle {
    postcondition {
      condition     = contains(data.aws_ec2_instance_type.this.supported_architectures, self.architecture)
      error_message = "The image and the instance type have different architectures."
    }
  }
}

resource "aws_network_interface" "node" {
  count           = var.node_count
  subnet_id       = local.nodes[count.index].subnet
  security_groups = [aws_security_group.node.id]
  tags            = local.nodes[count.index].tags

  lifecycle {
    prevent_destroy = true
  }
}

check "ssh" {
  assert {
    condition     = var.key_name != null && length(var.ssh_cidrs) > 0
    error_message = "SSH needs both key_name and ssh_cidrs. Without another way into the machines, you cannot recover from two lost volumes."
  }
}

locals {
  # Without their comment lines, to leave room for extra_user_data.
  scripts = { for name in ["provision", "archive", "monitor", "s3.sh"] : name => replace(file("${path.module}/${name}"), "/(?m)^ *# .*\n/", "") }

  user_data = [for index, node in local.nodes : base64encode(templatefile("${path.module}/user-data.tftpl", {
    scripts = local.scripts
    extra   = var.extra_user_data
    environment = {
      AWS_DEFAULT_REGION = local.region
      BUCKET             = aws_s3_bucket.this.bucket
      NODE               = node.name
      ADDRESS            = aws_network_interface.node[index].private_ip
      DATA_VOLUME        = aws_ebs_volume.node[index].id
      AUDIT_VOLUME       = aws_ebs_volume.audit[index].id
    }
  }))]
}

resource "aws_launch_template" "node" {
  count         = var.node_count
  name          = local.nodes[count.index].name
  image_id      = data.aws_ami.this.id
  instance_type = var.instance_type
  key_name      = var.key_name
  tags          = local.tags
  user_data     = local.user_data[count.index]

  iam_instance_profile {
    arn = aws_iam_instance_profile.node.arn
  }

  network_interfaces {
    device_index          = 0
    network_interface_id  = aws_network_interface.node[count.index].id
    delete_on_termination = false
  }

  block_device_mappings {
    device_name = data.aws_ami.this.root_device_name
    ebs {
      volume_type           = "gp3"
      volume_size           = max(16, [for disk in data.aws_ami.this.block_device_mappings : try(disk.ebs.volume_size, 0)]...)
      encrypted             = true
      kms_key_id            = data.aws_kms_key.ebs.arn
      delete_on_termination = true
    }
  }

  metadata_options {
    http_endpoint               = "enabled"
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }

  dynamic "tag_specifications" {
    for_each = ["instance", "volume"]
    content {
      resource_type = tag_specifications.value
      tags          = local.nodes[count.index].tags
    }
  }

  lifecycle {
    precondition {
      condition     = length(local.user_data[count.index]) <= 21844 # 16 KiB in base64
      error_message = "extra_user_data is too long for EC2. Let it download a longer script."
    }
    precondition {
      condition     = alltrue([for index, volume in local.volumes : volume.size >= data.aws_ebs_volume.current[index].size])
      error_message = "A volume cannot shrink."
    }
  }
}

# No instance_refresh: all groups would replace their machines at once. The script "roll" does it in turn.
resource "aws_autoscaling_group" "node" {
  count              = var.node_count
  name               = local.nodes[count.index].name
  availability_zones = [local.nodes[count.index].zone] # the interface implies the subnet
  min_size           = 1
  max_size           = 1
  desired_capacity   = 1
  health_check_type  = "EC2" # without a quorum, working nodes fail the load balancer's check too

  # A failed wait would mark the group for replacement, which prevent_destroy refuses. "publish" waits instead.
  wait_for_capacity_timeout = "0"

  launch_template {
    id      = aws_launch_template.node[count.index].id
    version = aws_launch_template.node[count.index].latest_version
  }

  tag {
    key                 = local.tag
    value               = var.name
    propagate_at_launch = true
  }

  lifecycle {
    prevent_destroy = true
  }
}
