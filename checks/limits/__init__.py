"""Large states and large calls, and what happens when memory or disks run out."""
