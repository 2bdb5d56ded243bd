"""What the checks share: clusters of real processes, loads on them, and pages of the manual to follow."""
