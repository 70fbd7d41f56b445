# SPDX-License-Identifier: Apache-2.0
# The filters of event subscriptions.
coffer_layer(coffer_event SOURCES
    filter.c filter_parse.c
    LINK coffer_base)
