import org.springframework.kafka.KafkaException;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.event.ConsumerStoppedEvent;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.listener.MessageListener;

/** Runs Spring Kafka's template, and the container that is behind each {@code @KafkaListener}. */
final class WithSpringKafka {
  public static void main(String[] arguments) {
    Protocol.run(arguments, WithSpringKafka::produce, WithSpringKafka::consume);
  }

  private static void produce(Protocol protocol) {
    var template = new KafkaTemplate<String, String>(new DefaultKafkaProducerFactory<>(protocol.producerSettings()));
    Protocol.readInput((key, value) -> {
      try {
        template.send(protocol.topic(), key, value).whenComplete((sent, error) -> Protocol.reportSend(value, error));
      } catch (KafkaException error) {
        Protocol.reportSend(value, error);
      }
    });
  }

  private static void consume(Protocol protocol) {
    var properties = new ContainerProperties(protocol.topic());
    properties.setMessageListener((MessageListener<String, String>) record -> Protocol.reportRead(record.value()));
    var factory = new DefaultKafkaConsumerFactory<String, String>(protocol.consumerSettings());
    var container = new KafkaMessageListenerContainer<>(factory, properties);
    container.setApplicationEventPublisher(event -> {
      if (event instanceof ConsumerStoppedEvent stopped && stopped.getReason() != ConsumerStoppedEvent.Reason.NORMAL) {
        Protocol.fail(new IllegalStateException("The listener has stopped: " + stopped.getReason()));
      }
    });
    container.start();
    Protocol.awaitEndOfInput();
    container.stop();
  }
}
