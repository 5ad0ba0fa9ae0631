"""Operations on single values. With ``core.semantics``, they are the reference that the kernels must agree with.

- ``arithmetic``, ``coercion`` and ``strings`` compute. ``allocation`` counts the strings and lists that they build.
- ``spatial`` and ``vectors`` define the types POINT and VECTOR.
- ``value_type`` has the types that ``IS ::`` tests, and ``property_type`` those that a constraint can require.
- ``stored_equality`` tells whether a write changes a property.
- ``python_values`` converts results to Python's own types, and ``serializable`` lets Pydantic write them as JSON.
"""
