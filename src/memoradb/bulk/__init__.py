"""Bulk import and export. Start with ``imports`` and ``exports``, which hold the public ``Database`` methods.

Imports work in *parts*: columnar batches of rows, each committed as one transaction.

- Single tables: ``loader`` loads Python ``columns`` or ``tables`` (``parquet``, ``arrow``), and resolves endpoints with
  ``endpoint_keys`` and ``keys``. Without the engine, ``statement_loader`` takes its place.
- Whole graphs: ``graph_import`` loads the parts (``rows``) produced by ``csv``, ``table_source``, ``jsonl`` or
  ``graphml``. ``ids`` maps external ids to nodes, ``storable`` and ``bad_rows`` handle invalid rows, and ``identity``
  fingerprints files for resuming. ``unindexed`` counts the values that existing indexes leave out.
- Parsing: ``blocks`` reads text files, ``csv_arrow`` parses CSV, and ``assembly`` builds the parts.
- Other tools' data: ``json_files`` (over ``json_scanner``) finds JSON records, ``json_records`` parses them,
  ``json_tables`` reads plain objects, ``json_shapes`` whole tables and graphs, ``workbooks`` sheets, ``flattening``
  nested values, ``frames`` data frames, ``partitions`` Spark's folders and ``kuzu`` Kuzu's exports. ``versioned``
  finds the current files of Delta and Iceberg. ``foreign`` explains the rest, and ``wording`` writes the
  options in messages.
- Detection: ``charsets`` finds the encoding, ``csv_layout`` the dialect and header, ``guessing`` the types and their
  ``spellings``. ``guessing_arrow`` speeds that up, ``csv_options`` override it, and ``archives`` opens zip files.
- Options for all formats: ``value_options`` declares them, and ``conversion`` applies them to the parts of a source.
- Sets of tables: ``table_sets`` lists them, and ``linked_source`` reads them as a ``plan`` says. ``running`` runs that.
- Plans: ``planning`` makes one from the options (``links``, ``key_hints``) and from what is guessed: ``recognition``
  finds tables of relationships, and ``proposals`` foreign keys by their ``evidence``, both over ``references``,
  ``names`` and ``prefixes``. ``applying`` completes headers by it, ``plan_file`` saves it and ``plan_report`` shows it.
  ``unlinked`` lists the columns that it leaves without a link, and ``link_check`` tries its links before loading.
- Mappings of a plan: ``cells`` derives columns, ``nested_arrays`` reads arrays as rows, and ``merging`` merges rows
  with equal keys. ``missing_ends`` explains a link without an id. ``databases`` reads relational databases.
- Endpoints: ``endpoint_names`` pairs columns by name and ``endpoint_values`` checks their values. ``edge_lists``
  handles relationships that come without nodes, and ``csv_headerless`` those without a header.
- Export: ``graph_export`` reads a snapshot in batches for the other ``*_export`` modules. ``open_tables``
  writes and describes the tables that other engines query.
- Conventions for both directions: ``header``, ``text_values``, ``typed_json`` and ``file_groups``.
"""
