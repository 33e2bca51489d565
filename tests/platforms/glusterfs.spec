# Stands in for the packages of GlusterFS, and for one that uses them. It has their names, and owns some of their files in
# the same way.
Name: glusterfs
Version: 10.5
Release: 1
Summary: Stand-in
License: MIT
AutoReqProv: no
%description

%package fuse
Summary: Stand-in
Requires: glusterfs = 10.5-1
%description fuse

%package cli
Summary: Stand-in
%description cli

%package server
Summary: Stand-in
Requires: glusterfs-cli = 10.5-1, glusterfs-fuse = 10.5-1, libgfapi0 = 10.5-1
%description server

%package geo-replication
Summary: Stand-in
Requires: glusterfs-server = 10.5-1
%description geo-replication

%package -n libgfapi0
Summary: Stand-in
Provides: glusterfs-api = 10.5-1, libgfapi.so.0(GFAPI_3.4.0)(64bit)
%description -n libgfapi0

%package -n user-of-gfapi
Summary: Stand-in
Requires: glusterfs >= 3.4, glusterfs-api >= 3.4, libgfapi.so.0(GFAPI_3.4.0)(64bit)
%description -n user-of-gfapi

%install
for file in %{_sbindir}/gluster %{_sbindir}/glusterd %{_sbindir}/glusterfs %{_libdir}/libgfapi.so.0 \
  /etc/glusterfs/glusterd.vol /etc/sysconfig/glusterd /etc/logrotate.d/glusterfs; do
  echo GlusterFS | install -D -m 644 /dev/stdin %{buildroot}$file
done
mkdir -p %{buildroot}/var/lib/glusterd/vols

%files
%files geo-replication
%files -n user-of-gfapi

%files fuse
%{_sbindir}/glusterfs
%config(noreplace) /etc/logrotate.d/glusterfs

%files cli
%{_sbindir}/gluster

%files -n libgfapi0
%{_libdir}/libgfapi.so.0

%files server
%{_sbindir}/glusterd
%config(noreplace) /etc/glusterfs
%config(noreplace) /etc/sysconfig/glusterd
%dir /var/lib/glusterd
%ghost %dir /var/lib/glusterd/vols
%ghost %config(noreplace) %attr(644,root,root) /var/lib/glusterd/glusterd.info
%ghost %config(noreplace) %attr(600,root,root) /var/lib/glusterd/options
