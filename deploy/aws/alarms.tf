# SPDX-License-Identifier: Apache-2.0
# Alarms for problems that the load balancer's health check does not see. The script "monitor" publishes their metrics.

resource "aws_sns_topic" "alarms" {
  name = "${var.name}-cluster-alarms"
  tags = local.tags
}

# The alarm waits 15 minutes, so that replacing a machine does not set it off.
resource "aws_cloudwatch_metric_alarm" "node" {
  count               = var.node_count
  alarm_name          = "${local.nodes[count.index].name}-problems"
  alarm_description   = "The Coffer node ${aws_network_interface.node[count.index].private_ip} needs attention. Its console output says why."
  namespace           = "Coffer"
  metric_name         = "Problems"
  dimensions          = { Node = local.nodes[count.index].name }
  statistic           = "Maximum"
  comparison_operator = "GreaterThanThreshold"
  threshold           = 0
  period              = 60
  evaluation_periods  = 15
  treat_missing_data  = "breaching"
  alarm_actions       = [aws_sns_topic.alarms.arn]
  ok_actions          = [aws_sns_topic.alarms.arn]
  tags                = local.tags
}

# An alarm notifies only when its state changes. A lasting finding, such as an expiring certificate, would hide an outage in the one above.
resource "aws_cloudwatch_metric_alarm" "not_serving" {
  count               = var.node_count
  alarm_name          = "${local.nodes[count.index].name}-not-serving"
  alarm_description   = "The Coffer node ${aws_network_interface.node[count.index].private_ip} is down, sealed, or without a leader."
  namespace           = "Coffer"
  metric_name         = "NotServing"
  dimensions          = { Node = local.nodes[count.index].name }
  statistic           = "Maximum"
  comparison_operator = "GreaterThanThreshold"
  threshold           = 0
  period              = 60
  evaluation_periods  = 15
  treat_missing_data  = "breaching"
  alarm_actions       = [aws_sns_topic.alarms.arn]
  ok_actions          = [aws_sns_topic.alarms.arn]
  tags                = local.tags
}
