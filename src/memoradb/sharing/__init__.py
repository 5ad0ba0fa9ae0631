"""Share one database directory between processes on the same machine.

The *holder* has the directory open and listens on a loopback port, its *door*. It writes the port and a secret to the
``lock`` file. A *joiner* proves that it can read that file, then sends its work to the holder. When the holder exits,
any joiner can take over.

Start with ``open``, which implements ``memoradb.open``. It builds on ``attach``, which opens or joins for any protocol.
``handles`` lets the callers of ``open`` in one process share the result.

- Holder side: ``claim`` takes the lock, ``listener`` accepts connections, ``host`` serves them, ``ready`` preloads
  modules.
- Joiner side: ``call`` connects, and ``joined`` forwards a ``Database``'s methods. ``quick_client`` is for hooks.
  ``members`` waits for a cluster's member, which no joiner may replace.
- Both: ``holder`` is the lock file format, and ``greeting`` the handshake.
  ``upgrade`` notices that the package was replaced.
- ``bulk`` forwards imports and exports.
- ``leaving`` dismisses a background holder.
- ``stopping`` ends the processes that assistants have started.

Modules that a joiner needs before its first response avoid heavy imports.
"""
