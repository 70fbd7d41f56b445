# What Coffer's package depends on, by the names that it has in Red Hat's systems: the Debian below this one has it all.
Name: red-hat
Version: 9
Release: 1
Summary: stands for packages of the system
License: Apache-2.0
BuildArch: noarch
Provides: glibc, libc.so.6(GLIBC_2.34)(64bit), openssl-libs, libssl.so.3(OPENSSL_3.0.0)(64bit), libcrypto.so.3(OPENSSL_3.0.0)(64bit)
Provides: /bin/sh, ca-certificates, openssl, libxcrypt, shadow-utils

%description
%{summary}

%files
