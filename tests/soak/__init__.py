"""The soak test, which runs mixed load with faults for a long time and watches the memory of the nodes."""
