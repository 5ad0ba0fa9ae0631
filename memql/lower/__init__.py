"""Lowering: a reading statement becomes one SQL text over Parquet tables, for DuckDB or Spark.

Start with ``statement``. ``schema`` describes the tables, and is the only module that needs no sqlglot.

- ``operators`` lowers the logical plan to ``relations``, using ``patterns``, ``scans`` and ``grouping``.
- ``expressions`` lowers expressions to typed ``terms``, using ``comparison``, ``functions`` and ``texts``.
- ``time_functions`` and ``durations`` lower the functions of ``times``, with ``integers`` and the rules of ``zones``.
- ``sql`` builds the trees, and spells them in a dialect.

Where SQL means something else, the lowering bridges the difference:

    '1' = 1 is false                        SQL casts, so the types decide
    NaN equals nothing                      a test is added where the schema says that NaN occurs
    2^53 + 1 is above the float 2^53        equal floats are compared again as integers
    [1, null] = [1, null] is null           lists are compared item by item
    1 and 1.0 are one group                 they are in different columns, and get a common key
    1.0 / 0 is infinite                     Spark would fail, so it multiplies by 0 ^ -1
    the sum of no floats is the integer 0   the sum has both types
    rows keep their order between clauses   the sort keys are carried along

A variable length gives each row each length, and joins one hop after the other, without recursion. Spark may evaluate
the outer rows of a subquery twice, so a LIMIT or ``collect`` before one breaks ties by value.

The engines would push a condition that may fail below the joins. So it is computed in an UNNEST of one item, which they
cannot move. On DuckDB it also filters before the joins, within TRY. An equality between unconnected patterns joins them
within TRY, and a union adds the rows whose key fails. Spark has no TRY, and would otherwise have to list all pairs. A
type that MemoraDB itself rejects, as in ``'a' * 2``, is a ``TypeMismatch`` in the rows that have it.

Texts with unusual characters are written in hexadecimal, and result columns get generated names. So no label, key,
alias or value can change the meaning of the SQL. On Spark, the SQL checks that the session is in ANSI mode and in UTC.
A long operand that is read several times becomes the parameter of a lambda, so the SQL grows in proportion to the
expression. Each step of arithmetic in a named zone adds about 4 KB.
"""
