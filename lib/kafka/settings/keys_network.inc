// Apache Kafka's broker keys for listeners and connections.
// config_def.h explains the rows.
DOHLE_KEY(listeners, kList, "PLAINTEXT://:9092", kHigh, kPerBroker, ListOf("", kNeverEmpty), kHonoured, kStaticOnly,
 "The addresses that this node listens on, as NAME://host:port.")
DOHLE_KEY(advertised_listeners, kList, kNull, kHigh, kReadOnly, ListOf("", kMayBeNull), kHonoured, kPlain,
 "The addresses that are advertised to clients, if they differ from the listeners.")
DOHLE_KEY(listener_security_protocol_map, kString, "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT", kLow, kPerBroker, Any(), kHonoured, kStaticOnly,
 "The security protocol of each listener name.")
DOHLE_KEY(inter_broker_listener_name, kString, kNull, kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The listener that is used for communication between brokers.")
DOHLE_KEY(security_inter_broker_protocol, kString, "PLAINTEXT", kMedium, kReadOnly, OneOf("PLAINTEXT,SSL,SASL_PLAINTEXT,SASL_SSL"), kHonoured, kPlain,
 "The security protocol for communication between brokers, if inter.broker.listener.name is not set.")
DOHLE_KEY(controller_listener_names, kList, kRequired, kHigh, kReadOnly, ListOf("", kNeverEmpty), kHonoured, kPlain,
 "The listener names that the controller serves.")
DOHLE_KEY(early_start_listeners, kList, kNull, kHigh, kReadOnly, ListOf("", kMayBeEmptyOrNull), kHonoured, kPlain,
 "The controller listeners that serve super users before the ACLs are loaded. By default, all of them do.")
DOHLE_SETTING(max_connections, kInt, "2147483647", kMedium, kClusterWide, AtLeast("0"), kHonoured, kPerListener,
 "The maximum number of connections to this broker. With the prefix listener.name.<name>., it applies to one "
 "listener. Further connections wait.")
DOHLE_SETTING(max_connections_per_ip, kInt, "2147483647", kMedium, kClusterWide, AtLeast("0"), kHonoured, kPlain,
 "The maximum number of connections from one IP address.")
DOHLE_KEY(max_connections_per_ip_overrides, kString, "", kMedium, kClusterWide, Any(), kHonoured, kPlain,
 "Overrides of max.connections.per.ip, as address:count. Host names are ignored.")
DOHLE_SETTING(max_connection_creation_rate, kInt, "2147483647", kMedium, kClusterWide, AtLeast("0"), kHonoured, kPerListener,
 "The maximum number of new connections per second. With the prefix listener.name.<name>., it applies to one "
 "listener. Further connections are delayed.")
DOHLE_SETTING(connections_max_idle_ms, kLong, "600000", kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "How long a connection may be idle before it is closed. A negative value disables the limit.")
DOHLE_KEY(connections_max_reauth_ms, kLong, "0", kMedium, kReadOnly, Any(), kHonoured, kSaslListener,
 "The lifetime of an authenticated SASL session. 0 means no limit.")
DOHLE_KEY(connection_failed_authentication_delay_ms, kInt, "100", kLow, kReadOnly, AtLeast("0"), kHonoured, kSaslListener,
 "The delay after a failed SASL authentication.")
DOHLE_KEY(socket_listen_backlog_size, kInt, "50", kMedium, kReadOnly, AtLeast("1"), kAccepted, kPlain,
 "This setting has no effect, because the system's largest backlog is used.")
DOHLE_SETTING(socket_receive_buffer_bytes, kInt, "102400", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "The size of the receive buffer of client connections, or -1 for the system default.")
DOHLE_SETTING(socket_send_buffer_bytes, kInt, "102400", kHigh, kReadOnly, Any(), kHonoured, kPlain,
 "The size of the send buffer of client connections, or -1 for the system default.")
DOHLE_SETTING(socket_request_max_bytes, kInt, "104857600", kHigh, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "The largest request that is accepted, in bytes.")
DOHLE_KEY(socket_connection_setup_timeout_ms, kLong, "10000", kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "This setting has no effect, because connections between nodes have their own timeouts.")
DOHLE_KEY(socket_connection_setup_timeout_max_ms, kLong, "30000", kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "This setting has no effect, because connections between nodes have their own timeouts.")
