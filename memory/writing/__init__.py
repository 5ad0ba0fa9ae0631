"""The last phase of a read: write the text. ``lines`` has its form, with which the packer also measures it."""
