# SPDX-License-Identifier: Apache-2.0
# What is installed, and packages of it: cmake --build --preset release && cpack --config build/release/CPackConfig.cmake
# makes one for this very system; deploy/release.sh makes those for every system.
install(TARGETS coffer RUNTIME DESTINATION bin)
# In libexec, since SELinux lets systemd start nothing in lib.
install(PROGRAMS deploy/package/set-up deploy/package/install-node deploy/package/make-certificate DESTINATION libexec/coffer)
install(FILES deploy/package/coffer.hcl DESTINATION libexec/coffer)
install(FILES deploy/coffer.hcl.example DESTINATION share/doc/coffer RENAME coffer.hcl)
install(FILES README.md CHANGELOG.md deploy/prometheus/rules.yml src/cli/setup/templates/admin-policy.hcl DESTINATION share/doc/coffer)
install(DIRECTORY docs/operating/ DESTINATION share/doc/coffer)
install(FILES LICENSE DESTINATION share/doc/coffer RENAME copyright)
install(FILES deploy/package/logrotate.conf DESTINATION libexec/coffer)
if(COFFER_PORTABLE) # written by deploy/release/build.sh
    install(FILES ${CMAKE_BINARY_DIR}/THIRD-PARTY-NOTICES DESTINATION share/doc/coffer)
endif()
# It names the program by its path, which "cmake --install --prefix" may still change.
install(CODE "set(PREFIX \"\${CMAKE_INSTALL_PREFIX}\")
    configure_file(${CMAKE_SOURCE_DIR}/deploy/package/coffer.service.in ${CMAKE_BINARY_DIR}/coffer.service @ONLY)")
install(FILES ${CMAKE_BINARY_DIR}/coffer.service DESTINATION lib/systemd/system)

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME coffer)
set(CPACK_PACKAGE_CONTACT "The Coffer authors <coffer@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "highly available secrets server that speaks Vault's API")
set(CPACK_PACKAGE_DESCRIPTION "Coffer keeps secrets, encrypted, on a cluster of nodes. Clients of HashiCorp Vault and OpenBao use it as they are.")
set(CPACK_PACKAGE_VENDOR "The Coffer authors")
set(CPACK_PACKAGE_RELOCATABLE OFF)
set(CPACK_PACKAGE_DIRECTORY ${CMAKE_BINARY_DIR})
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(SCRIPTS ${CMAKE_SOURCE_DIR}/deploy/package)

set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION admin)
# Those that are loaded by their names (src/base/library.h). What is linked is found out, or is this:
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "librnp0, libpq5, libmariadb3, liboath0, libqrencode4, libidn2-0, libnghttp2-14, libpng16-16 | libpng16-16t64, libldap2 | libldap-2.5-0")
string(APPEND CPACK_DEBIAN_PACKAGE_RECOMMENDS ", logrotate")
set(CPACK_DEBIAN_PACKAGE_DEPENDS "ca-certificates, openssl, passwd, libcrypt1")
if(COFFER_PORTABLE)
    string(APPEND CPACK_DEBIAN_PACKAGE_DEPENDS ", libc6 (>= 2.34), libssl3 (>= 3.0.0)")
else()
    set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
endif()
set(CPACK_DEBIAN_PACKAGE_SUGGESTS systemd)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${SCRIPTS}/postinst ${SCRIPTS}/prerm ${SCRIPTS}/postrm)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

# For Red Hat's systems and their kin; of use from a portable build alone. CPack's own variables know neither weak dependencies nor
# how to make the same bytes twice.
set(CPACK_RPM_FILE_NAME RPM-DEFAULT)
set(CPACK_RPM_PACKAGE_ARCHITECTURE ${CMAKE_SYSTEM_PROCESSOR})
set(CPACK_RPM_PACKAGE_LICENSE Apache-2.0)
set(CPACK_RPM_PACKAGE_AUTOREQ OFF)
set(CPACK_RPM_PACKAGE_DESCRIPTION "${CPACK_PACKAGE_DESCRIPTION}")
set(CPACK_RPM_EXCLUDE_FROM_AUTO_FILELIST_ADDITION /usr/libexec /usr/lib/systemd /usr/lib/systemd/system /usr/share/man /usr/share/man/man1
    /usr/share/bash-completion /usr/share/bash-completion/completions /usr/share/fish /usr/share/fish/vendor_completions.d
    /usr/share/zsh /usr/share/zsh/site-functions /usr/share/zsh/vendor-completions)
set(CPACK_RPM_PACKAGE_REQUIRES_POST shadow-utils)
set(CPACK_RPM_PACKAGE_REQUIRES "libc.so.6(GLIBC_2.34)(64bit), libssl.so.3(OPENSSL_3.0.0)(64bit), libcrypto.so.3(OPENSSL_3.0.0)(64bit), ca-certificates, openssl, libxcrypt, shadow-utils")
set(CPACK_RPM_SPEC_MORE_DEFINE "%define _buildhost localhost
%define use_source_date_epoch_as_buildtime 1
%define clamp_mtime_to_source_date_epoch 1
Recommends: libpq.so.5()(64bit), libmariadb.so.3()(64bit), libldap.so.2()(64bit), libidn2.so.0()(64bit), libpng16.so.16()(64bit)
Recommends: librnp.so.0()(64bit), liboath.so.0()(64bit), libqrencode.so.4()(64bit), libnghttp2.so.14()(64bit), logrotate")
set(CPACK_RPM_POST_INSTALL_SCRIPT_FILE ${SCRIPTS}/rpm-post)
set(CPACK_RPM_PRE_UNINSTALL_SCRIPT_FILE ${SCRIPTS}/rpm-preun)
set(CPACK_RPM_POST_UNINSTALL_SCRIPT_FILE ${SCRIPTS}/rpm-postun)
include(CPack)
