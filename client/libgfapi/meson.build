# The C library through which Samba, NFS-Ganesha, QEMU and fio reach a volume.
gfapi_map = meson.current_source_dir() / 'exports.map'
# Outside the unity build: .symver must be in the object file that defines the function.
gfapi_old_versions = static_library('gfapi-old-versions', 'abi/old_versions.cc', places_h,
  include_directories: include_directories('..'), dependencies: [volfile_source_dep, front_dep])
gfapi_linking = {
  'link_whole': gfapi_old_versions,
  'dependencies': [volfile_source_dep, front_dep, threads_dep, libevent_dep, cpp.find_library('acl')],
  'link_args': ['-Wl,--version-script,' + gfapi_map, '-Wl,-z,nodelete'],
  'link_depends': 'exports.map',
  'install': true, 'install_rpath': '$ORIGIN',
}
gfapi_lib = shared_library('gfapi',
  'abi/memory.cc', 'abi/private.cc',
  'calls/acls.cc', 'calls/async.cc', 'calls/attributes.cc', 'calls/data.cc', 'calls/directories.cc', 'calls/io.cc',
  'calls/locks.cc', 'calls/names.cc', 'calls/objects.cc', 'calls/opening.cc', 'calls/volume_calls.cc',
  'calls/relative.cc', 'calls/xattrs.cc',
  'instance/callback_thread.cc', 'instance/instance.cc', 'instance/lane_thread.cc', 'instance/open_file.cc',
  'instance/held_objects.cc', 'instance/upcalls.cc', 'instance/volume.cc',
  'request/caller.cc', 'request/paths.cc', 'request/request.cc',
  places_h,
  soversion: '0', override_options: get_option('jumbo') ? ['unity=on', 'unity_size=30'] : [],
  include_directories: include_directories('..'), kwargs: gfapi_linking)
gfapi_dep = declare_dependency(link_with: gfapi_lib, include_directories: include_directories('include'))

# On a server, libgfapi.so.0 may be absent or GlusterFS's. Its programs therefore load the same code by a name of our own.
own_gfapi_lib = shared_library('ashlar-gfapi', objects: gfapi_lib.extract_all_objects(recursive: false),
  kwargs: gfapi_linking)
own_gfapi_dep = declare_dependency(link_with: own_gfapi_lib, include_directories: include_directories('include'))

install_headers('include/glusterfs/api/glfs.h', 'include/glusterfs/api/glfs-handles.h', subdir: 'glusterfs/api')
import('pkgconfig').generate(
  name: 'glusterfs-api',
  filebase: 'glusterfs-api',
  description: 'Access to volumes without a mount',
  # The API version of GlusterFS 10.3. Programs test for features by this number.
  version: '7.10.3',
  libraries: '-L${libdir} -lgfapi',
  subdirs: ['.', 'glusterfs'],
  extra_cflags: ['-D_FILE_OFFSET_BITS=64'])
