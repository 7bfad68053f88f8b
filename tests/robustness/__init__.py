"""Scenarios in which a hostile request, a damaged file or a configuration mistake must do no harm."""
