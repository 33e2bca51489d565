# The packages for RHEL 9 and its relatives, which `tools/package --rpm` builds. They correspond to those of debian/,
# without the CSI driver and the HTML form of the manual. docs/guide/installing.md says how far they are tested.

# Other packages ask for GlusterFS's by name and version.
%global glusterfs_version 11.1
# replaces NAME: takes the place of a package of GlusterFS.
%define replaces() %{expand:
Obsoletes: %1 < 12
Provides: %1 = %{glusterfs_version}
Provides: %1%{?_isa} = %{glusterfs_version}
}

# The old versions of libgfapi's symbols are declared in assembler, which link-time optimization would drop.
%global _lto_cflags %{nil}
# meson.build chooses the optimization of each part.
%global optflags %(echo '%{optflags}' | sed 's/-O2 //')
# Translators and transports are modules, not libraries for other packages.
%global __provides_exclude_from ^%{_libdir}/ashlar/

Name: ashlar
Version: 0.6.0
Release: 1%{?dist}
Summary: Distributed filesystem compatible with GlusterFS
License: MIT
Source0: ashlar-%{version}.tar.gz

# A toolset links against the system's C++ library, and takes only the newer symbols from an archive.
%if 0%{?rhel}
BuildRequires: gcc-toolset-16-gcc-c++
BuildRequires: gcc-toolset-16-gcc-plugin-annobin
%else
BuildRequires: gcc-c++ >= 16
%endif
%if 0%{?rhel} == 9
BuildRequires: python3.11
%else
BuildRequires: python3 >= 3.11
%endif
BuildRequires: boost-devel
BuildRequires: libacl-devel
BuildRequires: meson >= 0.63
BuildRequires: mimalloc-devel
BuildRequires: systemd-rpm-macros
BuildRequires: pkgconfig(CLI11)
BuildRequires: pkgconfig(fmt) >= 8.1
BuildRequires: pkgconfig(fuse3) >= 3.10
BuildRequires: pkgconfig(libcurl) >= 7.74
BuildRequires: pkgconfig(libedit)
BuildRequires: pkgconfig(libevent_core)
BuildRequires: pkgconfig(libibverbs)
BuildRequires: pkgconfig(libisal)
BuildRequires: pkgconfig(librdmacm)
BuildRequires: pkgconfig(libxml-2.0)
BuildRequires: pkgconfig(libxxhash)
BuildRequires: pkgconfig(nlohmann_json) >= 3.11
BuildRequires: pkgconfig(openssl) >= 3.0

%description
Ashlar has the disk format, wire protocol, volfiles and command line of
GlusterFS 10. It takes over the volumes of a GlusterFS server in place.

%package common
Summary: Libraries and translators of the Ashlar distributed filesystem
%description common
This package has the libraries and translators that mounts, bricks and programs
with libgfapi share, and the manual.

%package client
Summary: Mounts of the Ashlar distributed filesystem
Requires: ashlar-common%{?_isa} = %{version}-%{release}
Requires: fuse3
Requires: util-linux
%replaces glusterfs
%replaces glusterfs-fuse
%description client
This package has what "mount -t glusterfs" needs, and the program that serves a
brick.

%package server
Summary: Servers of the Ashlar distributed filesystem
Requires: ashlar-client%{?_isa} = %{version}-%{release}
Recommends: attr
Recommends: mailcap
Recommends: xfsprogs
%{?systemd_ordering}
%replaces glusterfs-cli
%replaces glusterfs-events
%replaces glusterfs-geo-replication
%replaces glusterfs-server
%replaces glusterfs-thin-arbiter
# These need GlusterFS's own server, and Ashlar has no equivalent of all that they contain.
Obsoletes: glusterfs-ganesha < 12
Obsoletes: glusterfs-gnfs < 12
Obsoletes: glusterfs-resource-agents < 12
%description server
This package has the management daemon glusterd and the command gluster.

%package gfapi
Summary: The library libgfapi of the Ashlar distributed filesystem
Requires: ashlar-common%{?_isa} = %{version}-%{release}
%replaces glusterfs-api
%replaces libgfapi0
%description gfapi
This package has the library through which QEMU, Samba, NFS-Ganesha and fio
reach volumes without a mount.

%package rdma
Summary: RDMA transport of the Ashlar distributed filesystem
Requires: ashlar-common%{?_isa} = %{version}-%{release}
%description rdma
This package has the transport for volumes over InfiniBand, RoCE and iWARP.

%package devel
Summary: Development files of the Ashlar distributed filesystem
Requires: ashlar-gfapi%{?_isa} = %{version}-%{release}
Requires: libacl-devel
%replaces glusterfs-api-devel
%replaces libgfapi-devel
%description devel
This package has the headers for programs that use libgfapi, and for
translators.

%prep
%setup -q

%build
%if 0%{?rhel}
export PATH=/opt/rh/gcc-toolset-16/root/usr/bin:$PATH
%endif
%meson --buildtype=release -Dtests=false -Dbench=false -Drdma=enabled -Dcsi=disabled
%meson_build

%install
%meson_install
install -D -m 644 debian/glusterfs-common %{buildroot}%{_sysconfdir}/logrotate.d/glusterfs
install -D -m 644 glusterd/firewalld/glusterfs.xml %{buildroot}%{_prefix}/lib/firewalld/services/glusterfs.xml
install -m 644 NEWS.md README.md SECURITY.md %{buildroot}%{_datadir}/doc/ashlar
mkdir -p %{buildroot}%{_localstatedir}/log/glusterfs %{buildroot}%{_sysconfdir}/glusterfs

%post server
%systemd_post glusterd.service glusterfsd.service gluster-ta-volume.service

%preun server
%systemd_preun glusterd.service glusterfsd.service gluster-ta-volume.service

# A restart of glusterfsd.service would stop the bricks, so an upgrade restarts only glusterd.
%postun server
%systemd_postun_with_restart glusterd.service

%files common
%license LICENSE
%doc %{_datadir}/doc/ashlar
%dir %{_libdir}/ashlar
%{_libdir}/ashlar/xlator
%{_libdir}/libashlar-*.so

%files client
%config(noreplace) %{_sysconfdir}/logrotate.d/glusterfs
%dir %{_localstatedir}/log/glusterfs
%{_bindir}/gluster-clone
%{_bindir}/gluster-recycle
%{_sbindir}/glusterfs
%{_sbindir}/glusterfsd
%{_sbindir}/mount.fuse.glusterfs
%{_sbindir}/mount.glusterfs
%{_sbindir}/umount.fuse.glusterfs
%{_mandir}/man1/gluster-clone.1*
%{_mandir}/man1/gluster-recycle.1*
%{_mandir}/man8/glusterfs.8*
%{_mandir}/man8/glusterfsd.8*
%{_mandir}/man8/mount.glusterfs.8*

%files server
# GlusterFS's packages own these files. rpm deletes or renames a file when it removes the last package that owns it, so
# the node would otherwise lose its settings, and possibly its identity.
%dir %{_sysconfdir}/glusterfs
%ghost %config(noreplace) %attr(644,root,root) %{_sysconfdir}/glusterfs/glusterd.vol
%ghost %config(noreplace) %attr(644,root,root) %{_sysconfdir}/glusterfs/thin-arbiter.vol
%ghost %config(noreplace) %attr(644,root,root) %{_sysconfdir}/sysconfig/glusterd
%ghost %config(noreplace) %attr(600,root,root) %{_localstatedir}/lib/glusterd/glusterd.info
%ghost %config(noreplace) %attr(600,root,root) %{_localstatedir}/lib/glusterd/options
%{_bindir}/glusterfind
%{_sbindir}/gf_attach
%{_sbindir}/gluster
%{_sbindir}/gluster-eventsapi
%{_sbindir}/glusterd
%{_libexecdir}/ashlar
%{_datadir}/ashlar
%{_datadir}/bash-completion/completions/gluster
%{_datadir}/bash-completion/completions/gluster-eventsapi
%{_prefix}/lib/firewalld/services/glusterfs.xml
%{_prefix}/lib/systemd/system/gluster-ta-volume.service
%{_prefix}/lib/systemd/system/glusterd.service
%{_prefix}/lib/systemd/system/glusterfsd.service
%{_mandir}/man8/gf_attach.8*
%{_mandir}/man8/gluster-eventsapi.8*
%{_mandir}/man8/gluster.8*
%{_mandir}/man8/glusterd.8*
%{_mandir}/man8/glusterfind.8*

%files gfapi
%{_libdir}/libgfapi.so.0*

%files rdma
%{_libdir}/ashlar/transport

%files devel
%{_includedir}/ashlar
%{_includedir}/glusterfs
%{_libdir}/libgfapi.so
%{_libdir}/pkgconfig/ashlar.pc
%{_libdir}/pkgconfig/glusterfs-api.pc
