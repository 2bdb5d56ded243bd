"""The measurements of the page on performance."""
