# Builds the packages for Debian 12 when a release is published, and attaches them to it.
name: release

on:
  release:
    types: [published]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: debian:12
    steps:
      - name: Install what the checkout needs
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Build the packages
        run: tools/package
      - uses: actions/upload-artifact@v6
        with:
          name: debs
          path: build-package/debs/*.deb
          if-no-files-found: error

  # Only this job may write to the repository, and it runs none of the repository's code.
  attach:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v6
        with:
          name: debs
      - name: Attach the packages and their checksums
        run: |
          sha256sum -- *.deb >SHA256SUMS
          gh release upload --clobber "$TAG" ./*.deb SHA256SUMS
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          TAG: ${{ github.event.release.tag_name }}
