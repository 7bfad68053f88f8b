"""Tests that check the documentation against the product. `make docs` checks the links."""
