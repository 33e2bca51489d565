# The scan of a brick's handles, for features/index and features/changelog.
changed_objects_sources = files('changed_objects.cc')
