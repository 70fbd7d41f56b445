# SPDX-License-Identifier: Apache-2.0
# The whole server but for its sockets. Passwords are hashed and keys made quickly, and nobody sleeps (node_quick.c).
coffer_fuzz(routes SOURCES fuzz_routes.c maker.c node.c node_aws.c listener.c node_quick.c LINK coffer_http coffer_builtin)
target_link_options(fuzz_routes PRIVATE -Wl,--wrap=library_load,--wrap=nanosleep,--wrap=EVP_PKEY_Q_keygen)

# The same server, for clients without a token. No member is ever added: the node would lose its quorum.
coffer_fuzz(anonymous SOURCES fuzz_anonymous.c script.c template.c stand_ins.c node.c node_aws.c listener.c node_quick.c
            LINK coffer_api coffer_builtin)
target_link_options(fuzz_anonymous PRIVATE -Wl,--wrap=library_load,--wrap=nanosleep,--wrap=EVP_PKEY_Q_keygen,--wrap=cluster_add_member)

# Both ends of the link between two sites, on the same server.
coffer_fuzz(site_requests SOURCES fuzz_site_requests.c node.c node_aws.c listener.c LINK coffer_http coffer_builtin)
coffer_fuzz(site_responses SOURCES fuzz_site_responses.c node.c node_aws.c listener.c LINK coffer_http coffer_builtin)
target_link_options(fuzz_site_responses PRIVATE -Wl,--wrap=site_link_call)
