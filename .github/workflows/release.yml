# Publishes a release for a tag such as v0.1.0: its files on GitHub, and its images and chart in the repository owner's registry.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
  packages: write
jobs:
  test:
    uses: ./.github/workflows/test.yml
  release:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    env:
      GH_TOKEN: ${{ github.token }}
      VERSION: ${{ github.ref_name }}
    defaults:
      run: {shell: bash}
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: actions/setup-go@v5
        with: {go-version: "1.27"}
      - uses: mamba-org/setup-micromamba@v2
      - name: Read the notes
        run: |
          awk -v version="${VERSION#v}" '/^## / { on = $2 == version; next } on' CHANGELOG.md >"$RUNNER_TEMP/notes.md"
          test -s "$RUNNER_TEMP/notes.md" || { echo "CHANGELOG.md has no section ${VERSION#v}"; exit 1; }
          echo "DIST_REGISTRY=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_ENV"
      - name: Build
        run: scripts/dist
      - name: Sign the checksums of the provider, as Terraform registries require
        env:
          KEY: ${{ secrets.PROVIDER_GPG_KEY }}
        run: |
          [ -n "$KEY" ] || exit 0
          gpg --batch --import <<<"$KEY"
          gpg --batch --detach-sign dist/terraform-provider-hawser_*_SHA256SUMS
      - name: Push the images and the chart
        run: |
          release=${VERSION#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for name in hawser hawser-operator; do
            image=$DIST_REGISTRY/$name:$release
            for arch in amd64 arm64; do
              skopeo copy "oci-archive:dist/${name}_${release}_linux_$arch.oci.tar" "docker://$image-$arch"
            done
            docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
          done
          helm push "dist/hawser-operator-$release.tgz" "oci://$DIST_REGISTRY/charts"
      - name: Publish the files
        run: |
          flags=(--verify-tag --notes-file "$RUNNER_TEMP/notes.md")
          if [[ $VERSION == *-* ]]; then flags+=(--prerelease); fi
          find dist -maxdepth 1 -type f -print0 | xargs -0 gh release create "$VERSION" "${flags[@]}"
