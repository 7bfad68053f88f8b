add_subdirectory(persister)
add_subdirectory(delivery)
