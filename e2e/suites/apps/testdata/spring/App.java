package shop;

import jakarta.servlet.http.HttpServletResponse;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

/** A Spring Boot app with Actuator and Micrometer at their default settings. */
@SpringBootApplication
@RestController
public class App {
  @Value("${FAULT:}")
  String fault;

  @Value("${SHARE:1}")
  double share;

  @Value("${RELEASE:0}")
  String version;

  public static void main(String[] args) {
    SpringApplication.run(App.class, args);
  }

  @GetMapping("/orders/{number}")
  String order(HttpServletResponse response) throws InterruptedException {
    response.setHeader("X-Version", version);
    switch (Math.random() < share ? fault : "") {
      case "fail" -> throw new IllegalStateException("no such column");
      case "refuse" -> throw new ResponseStatusException(HttpStatus.NOT_FOUND);
      case "hang" -> Thread.sleep(3_600_000);
      case "log" -> LoggerFactory.getLogger(App.class).error("cannot save the order");
      default -> Thread.sleep(10 + Math.round(20 * Math.random()));
    }
    return "ordered";
  }
}
