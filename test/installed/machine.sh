#!/bin/sh
# Process 1 of a test machine (machine.ts), in new namespaces. The machine ends when stdin is closed.
# Arguments: the archive of the root, an empty directory, and the directory that appears as /mnt.
set -e
umask 022
read -r pid _ </proc/self/stat
mount -t tmpfs -o mode=755 none "$2"
cd "$2"
tar --numeric-owner -xf "$1"
mount -t proc none proc
mount -t devpts -o newinstance,ptmxmode=666 none dev/pts
cp -r "$3/." mnt
chmod -R a+rX mnt
ip link set lo up
# `init` takes a loopback address for a lab, and would install no service.
echo '127.0.0.1 localhost pve.home.arpa' >etc/hosts
# The shell stays, to reap the processes that lose their parent.
exec chroot . sh -c "echo $pid; cat; exit"
