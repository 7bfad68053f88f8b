"""Tests lib/object_store against real servers and against imitations of the clouds."""
