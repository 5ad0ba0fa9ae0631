"""Run the bundled wheel's command."""

import runpy

runpy.run_module("memoradb", run_name="__main__")
