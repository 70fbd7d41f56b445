#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Fails unless each program or archive was built with the flags of cmake/hardening.cmake, as far as they leave a trace.
#
#   sh deploy/release/check-hardening.sh FILE …
set -eu
export LC_ALL=C
status=0

# require FILE WHAT READELF-OPTION PATTERN
require() {
    readelf --wide "$3" "$1" | grep -Eq "$4" && return
    echo "check-hardening: $1 lacks $2" >&2
    status=1
}

for file in "$@"; do
    [ "$(wc -c <"$file")" != 8 ] || continue # an empty archive, such as glibc's libpthread.a
    require "$file" "the stack protector" --syms 'UND __stack_chk_fail'
    require "$file" _FORTIFY_SOURCE --syms 'UND __[a-z_]+_chk(@|$)'
    case $file in
    /usr/lib/*.a) ;; # Debian 12 builds its packages without branch protection
    *.a) require "$file" "branch protection" --notes 'IBT, SHSTK|BTI, PAC' ;;
    *)
        require "$file" PIE --dynamic 'FLAGS_1.* PIE'
        require "$file" "immediate binding" --dynamic BIND_NOW
        require "$file" RELRO --segments GNU_RELRO
        require "$file" "a non-executable stack" --segments 'GNU_STACK.* RW '
        ;;
    esac
done
exit $status
