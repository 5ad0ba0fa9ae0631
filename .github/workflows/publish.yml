# docs/contributing/releasing.md lists what the owner must set up before the first tag.
name: Publish

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: python -m pip install uv
      - run: uv build
      - name: Check that the tag names this version
        run: test -f "dist/memoradb-${GITHUB_REF_NAME#v}.tar.gz"
      - run: uvx twine check --strict dist/*
      - name: Check that no system needs a compiler
        run: python -m tests.end_to_end.wheels
      - name: Run the main job from the wheel
        run: uv run --no-project --with dist/*.whl python examples/three_sessions.py
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist

  # Only this job may publish, and it runs no code of the project or its dependencies.
  publish:
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: pypi
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: dist
          path: dist
      - uses: pypa/gh-action-pypi-publish@release/v1
