"""What all protocols need to move large messages without holding up other clients.

- ``connection`` is the base of the wire protocol and Bolt. ``eager`` saves it a task for short requests.
- ``traffic`` bounds connections and bytes in flight, and gives up on stalled transfers.
- ``decoding`` reads JSON and MessagePack in pieces; ``runs`` splits results into pieces for encoding.
- ``envelope`` finds the time limit of a JSON request before it is decoded.
- ``browsers`` checks ``Host`` and ``Origin`` headers.
"""
