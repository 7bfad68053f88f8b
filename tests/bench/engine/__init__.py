"""Starts servers, schedules the measurements and keeps their results."""
