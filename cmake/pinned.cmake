# SPDX-License-Identifier: Apache-2.0
# Compiles the libraries of deploy/sources.txt as targets of this project, so that they get its compiler, hardening and
# sanitizers. The target "pinned" builds them all. The directory PINNED is laid out as an installation
# prefix, which tests/lib/released.py uses to build earlier releases.
set(PINNED ${CMAKE_BINARY_DIR}/pinned)
add_custom_target(pinned)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/deploy/sources.txt)

# add_pinned_library(name): creates the target `name`, which the function pinned_<name>(source) below configures.
function(add_pinned_library name)
    execute_process(COMMAND sh ${CMAKE_SOURCE_DIR}/deploy/fetch-source.sh ${name} ${PINNED}/src RESULT_VARIABLE failed ERROR_VARIABLE why)
    if(failed)
        message(FATAL_ERROR "The source of ${name} is needed:\n${why}")
    endif()
    add_library(${name} STATIC)
    add_dependencies(pinned ${name})
    set_target_properties(${name} PROPERTIES ARCHIVE_OUTPUT_DIRECTORY ${PINNED}/lib EXPORT_COMPILE_COMMANDS OFF)
    target_include_directories(${name} SYSTEM PUBLIC ${PINNED}/include)
    target_compile_options(${name} PRIVATE -w $<$<CONFIG:Debug>:-O1>)
    cmake_language(CALL pinned_${name} ${PINNED}/src/${name})
    write_pkg_config(${name})
endfunction()

function(write_pkg_config name)
    file(STRINGS ${PINNED}/src/${name}/debian/changelog newest LIMIT_COUNT 1)
    string(REGEX MATCH "[0-9]+\\.[0-9.]+" version "${newest}")
    file(GENERATE OUTPUT ${PINNED}/lib/pkgconfig/${name}.pc CONTENT
        "Name: ${name}\nDescription: pinned\nVersion: ${version}\nCflags: -I${PINNED}/include\nLibs: -L${PINNED}/lib -l$<TARGET_FILE_BASE_NAME:${name}>\n")
endfunction()

# exempt_from_ubsan(name checks): turns off UBSan checks that a library violates on purpose.
function(exempt_from_ubsan name checks)
    if(COFFER_SANITIZE MATCHES undefined)
        target_compile_options(${name} PRIVATE -fno-sanitize=${checks})
    endif()
endfunction()

# replace_in_source(file old new): patches a source file. It is idempotent, so configuring again changes nothing.
function(replace_in_source file old new)
    file(READ ${file} before)
    string(REPLACE "${old}" "${new}" after "${before}")
    string(FIND "${after}" "${new}" position)
    if(position EQUAL -1)
        message(FATAL_ERROR "${file} does not contain '${old}'")
    elseif(NOT after STREQUAL before)
        file(WRITE ${file} "${after}")
    endif()
endfunction()

# Builds libraft without its disk and network code. The v0 API changes the structs, so it is enabled as in Debian's package.
function(pinned_raft source)
    set(enable_v0 yes)
    configure_file(${source}/include/raft.h.in ${source}/include/raft.h @ONLY)
    configure_file(${source}/include/raft.h ${PINNED}/include/raft.h COPYONLY)
    file(GLOB files ${source}/src/*.c)
    list(FILTER files EXCLUDE REGEX "/(uv[a-z_]*|compress|fixture|syscall)\\.c$")
    target_sources(raft PRIVATE ${files})
    target_compile_definitions(raft PRIVATE NDEBUG) # as in libraft's release build, since it asserts on peer input
endfunction()

# Builds h2o without the handlers that Coffer does not register.
function(pinned_h2o source)
    file(COPY ${source}/include/ DESTINATION ${PINNED}/include)
    file(GLOB files ${source}/lib/common/*.c ${source}/lib/core/*.c ${source}/lib/http2/*.c)
    set(more lib/http1.c lib/tunnel.c lib/handler/chunked.c lib/handler/mimemap.c lib/handler/headers_util.c
        deps/cloexec/cloexec.c deps/picohttpparser/picohttpparser.c)
    foreach(part close connect recv send send_text socket strerror text_mode)
        list(APPEND more deps/libyrmcds/${part}.c)
    endforeach()
    list(TRANSFORM more PREPEND ${source}/)
    target_sources(h2o PRIVATE ${files} ${more})
    foreach(dependency cloexec golombset klib libyrmcds picohttpparser yoml)
        target_include_directories(h2o PRIVATE ${source}/deps/${dependency})
    endforeach()
    target_compile_definitions(h2o PRIVATE H2O_ROOT=/usr/local)
    target_compile_options(h2o PRIVATE -Wno-incompatible-pointer-types) # a missing const in a callback for OpenSSL
    target_link_libraries(h2o PRIVATE PkgConfig::OPENSSL)
    set_target_properties(h2o PROPERTIES OUTPUT_NAME h2o-evloop)
    exempt_from_ubsan(h2o pointer-overflow,nonnull-attribute) # an empty vector is NULL: NULL + 0, memcpy(…, NULL, 0)
    if(COFFER_SANITIZE MATCHES undefined) # a folded header line's empty name is copied to an array of length 0
        set_source_files_properties(${source}/lib/http1.c PROPERTIES COMPILE_OPTIONS -fno-sanitize=vla-bound)
    endif()
    if(COFFER_SANITIZE) # api/http/http_worker.c replaces h2o's recycling allocator
        file(CONFIGURE OUTPUT ${source}/weak.h CONTENT "#pragma weak h2o_mem_alloc_recycle\n#pragma weak h2o_mem_free_recycle\n")
        set_source_files_properties(${source}/lib/common/memory.c PROPERTIES COMPILE_OPTIONS "-include;${source}/weak.h")
    endif()
    if(COFFER_SANITIZE MATCHES address) # each allocation from a request's pool gets a block of its own, which is guarded
        replace_in_source(${source}/lib/common/memory.c "if (sz >= sizeof(pool->chunks->bytes) / 4)" "if (1)")
    endif()
endfunction()

function(pinned_lmdb source)
    configure_file(${source}/libraries/liblmdb/lmdb.h ${PINNED}/include/lmdb.h COPYONLY)
    target_sources(lmdb PRIVATE ${source}/libraries/liblmdb/mdb.c ${source}/libraries/liblmdb/midl.c)
    target_link_libraries(lmdb PUBLIC Threads::Threads)
    exempt_from_ubsan(lmdb alignment) # records are aligned to two bytes
endfunction()

function(pinned_jansson source)
    # Threads share JSON values. The thread that frees a value must be ordered after the other threads' last use, and the
    # reference count must be read atomically. With these changes ThreadSanitizer needs no suppression, which would hide real
    # races too.
    replace_in_source(${source}/src/jansson.h __ATOMIC_RELEASE __ATOMIC_ACQ_REL)
    replace_in_source(${source}/src/jansson.h "json->refcount != " "__atomic_load_n(&json->refcount, __ATOMIC_RELAXED) != ")
    set(json_inline inline)
    foreach(feature long_long localeconv atomic_builtins sync_builtins)
        set(json_have_${feature} 1)
    endforeach()
    configure_file(${source}/src/jansson_config.h.in ${PINNED}/include/jansson_config.h @ONLY)
    configure_file(${source}/src/jansson.h ${PINNED}/include/jansson.h COPYONLY)
    file(GLOB files ${source}/src/*.c)
    target_sources(jansson PRIVATE ${files})
    set(features ATOMIC_BUILTINS CLOSE ENDIAN_H FCNTL_H GETPID GETTIMEOFDAY OPEN READ SCHED_H SCHED_YIELD STDINT_H SYS_PARAM_H SYS_STAT_H
        SYS_TIME_H SYS_TYPES_H UNISTD_H)
    list(TRANSFORM features REPLACE ".+" "#define HAVE_\\0 1\n")
    string(JOIN "" config ${features} "#define USE_URANDOM 1\n")
    file(CONFIGURE OUTPUT ${source}/src/jansson_private_config.h CONTENT "${config}")
    target_include_directories(jansson PRIVATE ${source}/src)
    target_compile_definitions(jansson PRIVATE HAVE_CONFIG_H)
endfunction()
