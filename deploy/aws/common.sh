# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Shared by "publish", "roll" and "download", which run in the directory that has the Terraform state and coffer-cluster/.
shopt -s inherit_errexit
DIR=coffer-cluster
TIMEOUT=${COFFER_AWS_TIMEOUT:-900}

die() {
    printf '%s: %s\n' "${0##*/}" "$*" >&2
    exit 1
}

cluster() {
    jq -er "$@" <<<"$CLUSTER"
}

# read_outputs TOOL...: reads the module's outputs, and checks that these tools are installed.
read_outputs() {
    local tool terraform=${TERRAFORM:-$(command -v tofu || echo terraform)}
    for tool in "$terraform" "$@"; do
        command -v "$tool" >/dev/null || die "$tool is not installed"
    done
    CLUSTER=$("$terraform" output -json cluster) || die "run this in the directory where you applied the module"
    AWS_REGION=$(cluster .region) BUCKET=$(cluster .bucket)
    export AWS_REGION AWS_PAGER=''
}

read_cluster() {
    read_outputs aws coffer jq
    [[ $TIMEOUT =~ ^[1-9][0-9]*$ ]] || die "COFFER_AWS_TIMEOUT must be a number of seconds"
    [ -f $DIR/ca.pem ] || die "$DIR/ is missing. Fetch your copy, or for a new cluster, run \"coffer operator setup\""
    mapfile -t NODES < <(cluster '.groups | keys[]')
    # The shell's own settings may be those of another cluster.
    unset {COFFER,BAO,VAULT}_{ADDR,AGENT_ADDR,CACERT,NAMESPACE}
    VAULT_ADDR=$(cluster .address)
    export VAULT_ADDR VAULT_CACERT=$DIR/ca.pem
}

# list_objects PREFIX: prints each object as JSON. Each page must name the bucket, or an empty response would pass for an empty list.
list_objects() {
    local page token=
    while
        page=$(aws s3api list-objects-v2 --bucket "$BUCKET" --prefix "$1" --no-paginate --output json ${token:+"--continuation-token=$token"}) &&
            [ "$(jq -r .Name <<<"$page")" = "$BUCKET" ] || die "S3 did not list s3://$BUCKET/$1"
        jq -c '.Contents[]?' <<<"$page"
        token=$(jq -r '.NextContinuationToken // ""' <<<"$page")
        [ -n "$token" ]
    do :; done
}

# wait_until WHAT COMMAND...
wait_until() {
    local deadline=$((SECONDS + TIMEOUT))
    echo "Waiting until $1"
    until "${@:2}"; do
        ((SECONDS < deadline)) || die "gave up after $TIMEOUT s of waiting until $1. Auto Scaling's last activity:"$'\n'"$(last_activities)" \
            $'\n'"See a machine's log with: aws ec2 get-console-output --latest --output text --instance-id ID"
        sleep 5
    done
}

# Prints the nodes that are not among the lines of standard input.
nodes_except() {
    jq -Rnr '$ARGS.positional - [inputs] | .[]' --args "${NODES[@]}"
}

healthy_targets() {
    aws elbv2 describe-target-health --target-group-arn "$(cluster .target_group)" --output json |
        jq -r '.TargetHealthDescriptions[] | select(.TargetHealth.State == "healthy") | .Target.Id'
}

group_of() {
    cluster ".groups[\"$1\"]"
}

# Prints Auto Scaling's last activity for each unhealthy node. It names the machine, or says why the launch failed.
last_activities() {
    local node
    for node in $(healthy_targets | nodes_except); do
        aws autoscaling describe-scaling-activities --auto-scaling-group-name "$(group_of "$node")" --max-items 1 --output json |
            jq -r --arg node "$node" '.Activities[] | "  \($node): \(.Description). \(.StatusMessage // .StatusCode)"'
    done
}
