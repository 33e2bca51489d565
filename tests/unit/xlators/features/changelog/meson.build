unit_tests += {'changelog': {'program': 'xlators', 'sources': files('journal_test.cc', 'reader_test.cc')}}
