"""One database on several machines. Each member is two processes: a voter and an engine."""

if __name__ != "memoradb.cluster":
    raise ImportError("cluster/ is the package memoradb.cluster: write `import memoradb.cluster`")
