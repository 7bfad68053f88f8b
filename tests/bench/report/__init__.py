"""Turns the results of a run into tables and plots."""
