# Makes the release of a tag such as v0.5.0, with packages for Debian 12 and 13. An immutable release accepts no files
# once it is published, so the workflow attaches them to a draft and publishes that last.
name: release

on:
  push:
    tags: ['v[0-9]*']

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}

jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        debian: [12, 13]
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: debian:${{ matrix.debian }}
    steps:
      - name: Install what the checkout needs
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Compare the tag with the version of the packages
        run: |
          version=$(sed -n '1s/^ashlar (\(.*\)) .*/\1/p' debian/changelog)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "debian/changelog has the version $version; name the tag v$version" >&2
            exit 1
          fi
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Install GCC 16
        run: tools/install-gcc
      - name: Build the packages
        run: tools/package
      - name: Give the files of each system their own names
        run: |
          for file in build-package/debs/*.deb; do mv "$file" "${file%.deb}.debian$DEBIAN.deb"; done
        env:
          DEBIAN: ${{ matrix.debian }}
      - uses: actions/upload-artifact@v7
        with:
          name: debian-${{ matrix.debian }}
          path: build-package/debs/*.deb
          if-no-files-found: error

  # Only this job may write to the repository, and it runs none of the repository's code.
  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - name: Attach the packages and their checksums to a draft, and publish it
        run: |
          sha256sum -- *.deb >SHA256SUMS
          # A maintainer, or an earlier attempt of this job, may have made the draft.
          if ! is_draft=$(gh release view "$TAG" --json isDraft --jq .isDraft); then
            gh release create "$TAG" --draft --verify-tag --title "Ashlar ${TAG#v}" \
              --notes "Read the [release notes]($GITHUB_SERVER_URL/$GH_REPO/blob/$TAG/NEWS.md) before you upgrade."
          elif [ "$is_draft" != true ]; then
            echo "$TAG is already published; push the tag of a new version, and let this workflow publish it" >&2
            exit 1
          fi
          gh release upload --clobber "$TAG" ./*.deb SHA256SUMS
          gh release edit "$TAG" --draft=false
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          TAG: ${{ github.ref_name }}
