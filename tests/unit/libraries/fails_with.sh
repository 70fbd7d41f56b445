#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# fails_with.sh PATTERN COMMAND …: passes if the command fails and its output matches. It then prints nothing, so that an expected
# sanitizer report is not mistaken for a real one.
pattern=$1
shift
! output=$("$@" 2>&1) && printf '%s\n' "$output" | grep -Eq "$pattern" && exit 0
printf '%s\nexpected "%s" to fail with: %s\n' "$output" "$*" "$pattern"
exit 1
