# shellcheck shell=bash
# To be sourced by scripts that compile: a setting that saves time and changes no result.
# Huge pages save a compiler most of its page faults, which are slow in a virtual machine. glibc has this since 2.35
# (https://sourceware.org/glibc/manual/latest/html_node/Memory-Allocation-Tunables.html).
export GLIBC_TUNABLES=${GLIBC_TUNABLES:-glibc.malloc.hugetlb=1:glibc.malloc.top_pad=33554432}
