man_pages = files('gf_attach.8', 'gluster-eventsapi.8', 'gluster-recycle.1', 'gluster.8',
  'glusterd.8', 'glusterfind.8', 'glusterfs.8', 'glusterfsd.8', 'mount.glusterfs.8',
  'gluster-clone.1')
install_man(man_pages)
