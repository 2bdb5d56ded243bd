"""The manual against the program: its commands run, and its reference is generated."""
